/** Error texts for values of the wrong type, as in the library that decodes Consul's files. */

export function unconvertible(key: string, wanted: string, value: unknown, number = 'int'): string {
  return `'${key}' expected type '${wanted}', got unconvertible type '${goType(value, number)}'`;
}

export function notList(key: string, value: unknown): string {
  return `'${key}': source data must be an array or slice, got ${goKind(value)}`;
}

export function notMap(key: string, value: unknown, number = 'int'): string {
  return `'${key}' expected a map, got '${goKind(value, number)}'`;
}

/** The Go type to which JSON and HCL decoders convert a value; `number` is the one for integers. */
function goType(value: unknown, number = 'int'): string {
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'number') return Number.isInteger(value) ? number : 'float64';
  if (Array.isArray(value)) return '[]interface {}';
  return typeof value === 'string' ? 'string' : 'map[string]interface {}';
}

function goKind(value: unknown, number = 'int'): string {
  return Array.isArray(value) ? 'slice' : goType(value, number).replace(/\[.*/s, '');
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
