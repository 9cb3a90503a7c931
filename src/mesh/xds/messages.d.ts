/** Lets the types be checked before `build-messages.mjs` has written the file. */
declare module '*/messages.json' {
  const messages: unknown;
  export default messages;
}
