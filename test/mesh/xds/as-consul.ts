/** The resource in Consul's form, with one address tried per connection. */
export function asConsul<Json>(resource: Json): Json {
  return JSON.parse(
    JSON.stringify(resource, (key, value) => (key === 'maxConnectAttempts' ? undefined : value)),
  ) as Json;
}
