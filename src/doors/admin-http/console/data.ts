/**
 * Runs the console's commands. Each request goes through a web door and becomes a client of the
 * RESP door, so the password, tickets, protected mode and client limits apply unchanged.
 *
 * The body is a JSON array of commands, whose arguments have one character per byte so that keys
 * can be binary. The first command selects the database. The response has the other commands'
 * replies in RESP2.
 */
import { RingletError } from "../../../base/errors.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import type { ClientCodec } from "../../../codec/client-codec.ts";
import { failure, reply, runAll, type WebPage } from "../../http-api/commands.ts";
import { readCommands } from "../../http-api/json-command.ts";
import { webDoor } from "../../http-api/listen.ts";
import type { ServedNode } from "../../served-node.ts";
import { isToken } from "../changes.ts";
import type { HttpClient } from "../page.ts";
import { refuseData } from "./data-access.ts";

/**
 * The header with the password or ticket, percent-encoded. Authorization cannot carry every
 * password, and a reverse proxy may need it for its own login.
 */
const CREDENTIALS = "ringlet-credentials";

export type DataHandler = (request: Request, client: HttpClient) => Promise<Response>;

export function dataHandler(served: ServedNode, codec: ClientCodec): DataHandler {
  const { settings } = served.node;
  const door = webDoor(served, codec, false);
  const refuse = (status: number, reason: string) => door.refuse({ status, reason }, null);
  return async (request, client) => {
    const reason = refuseData(request, client, {
      isEnabled: settings.get("consoleData"),
      isOpen: served.dispatcher.access.isOpen,
      origins: settings.get("webOrigins"),
    });
    if (reason !== undefined) return refuse(403, reason);
    if (served.hasMemcachedBackend) {
      return refuse(409, "the data is in a memcached server, which runs no Redis commands");
    }
    let credentials = request.headers.get(CREDENTIALS);
    const token = settings.get("statsToken");
    if (token !== "" && served.dispatcher.access.isOpen) {
      if (isToken(decoded(credentials ?? ""), token)) credentials = null;
      else if (!(await served.dispatcher.access.verify(decoded(credentials ?? "")))) {
        return refuse(
          401,
          "this node has no password, so the console needs the token of --stats-token",
        );
      }
    }
    const target = credentials === null ? "/pipeline" : `/pipeline?_token=${credentials}`;
    // The origin has been checked, so the door gets the request without the browser's headers.
    const checked = new Request(request, { headers: { "upstash-response-format": "resp2" } });
    return door.answer(checked, { ...client, target }, CONSOLE_PAGE);
  };
}

const CONSOLE_PAGE: WebPage = {
  methods: ["POST"],
  read(_, body) {
    const [select, ...commands] = readCommands(body);
    if (select![0] !== "SELECT" || select!.length !== 2) {
      throw new RingletError("BAD_REQUEST", "the first command must select a database");
    }
    return [select!, ...commands.map((command) => command.map(toBytes))];
  },
  async run(client, [select, ...commands], format, context) {
    // Wait for the reply, because the commands would run in database 0 if SELECT failed. Database 0
    // needs no SELECT, which some backends and tickets refuse.
    const selected = String(select![1]) === "0" ? undefined : await reply(client, select!);
    return selected?.type === "error"
      ? failure(selected.text)
      : runAll(client, commands, format, context);
  },
};

/** Decodes the percent-encoded credentials. */
const decoded = (text: string): Uint8Array =>
  fromLatin1(
    text.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16))),
  );

function toBytes(argument: unknown): Uint8Array {
  const text = String(argument);
  if (!/[\u0100-\uffff]/.test(text)) return fromLatin1(text);
  throw new RingletError("BAD_REQUEST", "an argument must have one character per byte");
}
