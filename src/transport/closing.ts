// The reasons for which a node closes a client connection.

/**
 * The WebSocket close code (RFC 6455 section 7.4, and the IANA registry) and text for each reason.
 */
export const CLOSINGS = {
  done: { code: 1000, text: "" },
  stopping: { code: 1001, text: "the node is shutting down" },
  noFrame: { code: 1002, text: "invalid WebSocket frame" },
  notBinary: { code: 1003, text: "only binary messages are accepted" },
  noRequest: { code: 1007, text: "the last reply says what is wrong with the request" },
  denied: { code: 1008, text: "the last reply says why this client is refused" },
  unread: { code: 1008, text: "replies were not read" },
  stalled: { code: 1008, text: "a command was incomplete, or replies waited, for too long" },
  tooLong: { code: 1009, text: "the message is longer than --web-message-bytes" },
  failed: { code: 1011, text: "the node has failed, and its log says why" },
  full: { code: 1013, text: "too many clients are connected" },
  cutOff: { code: 1013, text: "this member cannot serve commands; connect to another member" },
  database: { code: 1013, text: "this node does not have the selected database" },
  ticket: { code: 3000, text: "the ticket is refused, or has expired" },
  password: { code: 3000, text: "the password has changed" },
  user: { code: 3000, text: "the user was deleted, or has lost a permission" },
  noLogin: { code: 3008, text: "the client did not log in in time" },
  idle: { code: 3008, text: "nothing was sent for too long" },
} as const satisfies Readonly<Record<string, Closing>>;

export interface Closing {
  readonly code: number;
  readonly text: string;
}

export type ClosingReason = keyof typeof CLOSINGS;
