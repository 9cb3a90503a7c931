/** The file from which systemd gives the service its variables. The node reads it to try an edit. */
export const ENVIRONMENT_FILE = '/etc/mobius/environment';
