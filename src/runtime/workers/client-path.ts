/** The path at which clients open WebSockets to a Durable Object. Members connect to "/". */
export const CLIENT_PATH = "/client";
