/** Maps the paths of the web door to commands. A Worker also uses this to route requests. */
import { isSubscription } from "./event-stream.ts";
import { type JsonCommand, readCommand, readCommands } from "./json-command.ts";
import { pathCommand, type Target } from "./path-command.ts";

export interface Endpoint {
  readonly name: "command" | "pipeline" | "transaction" | "subscription";
  readonly methods: readonly string[];
  /** Parses the request into commands. Throws RingletError BAD_REQUEST. */
  readonly read: (target: Target, body: Uint8Array) => readonly JsonCommand[];
}

export function endpointAt({ path }: Target): Endpoint {
  const other = isSubscription(path.slice(1).split("/")) ? SUBSCRIPTION : PATH_COMMAND;
  return JSON_ENDPOINTS.get(path) ?? other;
}

/** Returns true if the endpoint parses its body as JSON. */
export const takesJson = ({ path }: Target): boolean => JSON_ENDPOINTS.has(path);

const WITH_BODY = ["POST", "PUT"];

const JSON_ENDPOINTS: ReadonlyMap<string, Endpoint> = new Map<string, Endpoint>([
  ["/", { name: "command", methods: WITH_BODY, read: (_, body) => [readCommand(body)] }],
  ["/pipeline", { name: "pipeline", methods: WITH_BODY, read: (_, body) => readCommands(body) }],
  [
    "/multi-exec",
    { name: "transaction", methods: WITH_BODY, read: (_, body) => readCommands(body) },
  ],
]);

/** Handles every other path, which is itself a command. */
const PATH_COMMAND: Endpoint = {
  name: "command",
  methods: ["GET", "HEAD", ...WITH_BODY],
  read: (target, body) => [pathCommand(target, body)],
};

/** Streams published messages until the client disconnects. */
const SUBSCRIPTION: Endpoint = {
  name: "subscription",
  methods: ["GET", "POST"],
  // Ignore the body, because the Upstash client sends an empty command in it.
  read: (target) => [pathCommand(target, new Uint8Array(0))],
};
