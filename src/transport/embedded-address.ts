/**
 * The address of the embedding application, as seen by the door and its checks for remote clients.
 */
export const EMBEDDED_ADDRESS = "unix:embedded";
