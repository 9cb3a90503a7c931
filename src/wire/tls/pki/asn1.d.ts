/** The only part of node-forge that is loaded: all of it would double the run time of a command. */
declare module 'node-forge/lib/asn1.js' {
  import { asn1 } from 'node-forge';
  export default asn1;
}
