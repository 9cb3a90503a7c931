/** For events that may come after their actor has ended, such as the result of a call it has begun. */

interface Receiver<Event> {
  getSnapshot(): { readonly status: string };
  send(event: Event): void;
}

/** Sends the event unless the actor has ended. XState would drop it too, but with a warning. */
export function tell<Event>(actor: Receiver<Event>, event: NoInfer<Event>): void {
  if (actor.getSnapshot().status === 'active') actor.send(event);
}
