/** A time as the commands of Consul print it, in the form of RFC 850. */

/** `Monday, 02-Jan-06 15:04:05 MST` in the time zone of the host. */
export function weekdayAndTime(time: string): string {
  const parts = new Intl.DateTimeFormat('en-GB', {
    weekday: 'long',
    day: '2-digit',
    month: 'short',
    year: '2-digit',
    hour: '2-digit',
    minute: '2-digit',
    second: '2-digit',
    hourCycle: 'h23',
    timeZoneName: 'short',
  }).formatToParts(new Date(time));
  const part = Object.fromEntries(parts.map(({ type, value }) => [type, value]));
  const month = part['month']?.slice(0, 3);
  return (
    `${part['weekday']}, ${part['day']}-${month}-${part['year']} ` +
    `${part['hour']}:${part['minute']}:${part['second']} ${part['timeZoneName']}`
  );
}
