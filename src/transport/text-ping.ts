/**
 * Keep-alive messages that Cloudflare answers without waking a Durable Object. They must be text,
 * and other nodes close a WebSocket that sends text. The client therefore begins with an empty
 * binary message, which adds nothing to the RESP stream. A node that accepts text pings replies
 * with PONG, and every other node ignores the message.
 */

export const TEXT_PING = "ping";
export const TEXT_PONG = "pong";
