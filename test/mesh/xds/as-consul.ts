/**
 * The resource in Consul's form: with one address tried per connection, and with the interval of DNS
 * look-ups, whose field Envoy has deprecated.
 */
export function asConsul<Json>(resource: Json): Json {
  return JSON.parse(
    JSON.stringify(resource, (key, value) => {
      if (key === 'maxConnectAttempts') return undefined;
      return value?.dnsLookupFamily ? { ...value, dnsRefreshRate: '10s' } : value;
    }),
  ) as Json;
}
