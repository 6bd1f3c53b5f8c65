// Sends commands to the node. src/doors/admin-http/console/data.ts describes the requests.

import { latin1 } from "../../base/latin1.ts";
import { isError, parseReplies, type Reply } from "../../client/text/replies.ts";
import { type Command, Connection } from "./connection.ts";

export interface ConnectionOptions {
  readonly database: number;
  /** The password or ticket. Undefined until the user has logged in. */
  readonly credentials: string | undefined;
  /** Called when the node asks for credentials, or no longer accepts these. */
  readonly onUnauthorized: () => void;
}

export class HttpConnection extends Connection {
  readonly #options: ConnectionOptions;

  constructor(options: ConnectionOptions) {
    super();
    this.#options = options;
  }

  get database(): number {
    return this.#options.database;
  }

  async send(commands: readonly Command[]): Promise<Reply[]> {
    const { database, credentials, onUnauthorized } = this.#options;
    const response = await fetch("console/commands", {
      method: "POST",
      headers:
        credentials === undefined ? {} : { "ringlet-credentials": encodeURIComponent(credentials) },
      body: JSON.stringify([["SELECT", database], ...commands]),
    }).catch(() => {
      throw new Error("The node did not respond. The command may or may not have run.");
    });
    if (response.status === 401) onUnauthorized();
    if (!response.ok) throw new Error(reasonOf(await response.text(), response.status));
    const replies = parseReplies(latin1(new Uint8Array(await response.arrayBuffer())));
    if (isError(replies[0]) && replies[0].error.startsWith("NOAUTH ")) onUnauthorized();
    return replies;
  }
}

/** Rewords the node's refusal of a login for a form that has one field, and no user name. */
export function loginProblem(error: string): string {
  if (error.startsWith("WRONGPASS invalid username-password pair")) {
    return "The password is wrong. To log in as an ACL user, enter name:password.";
  }
  return error.replace(/^WRONGPASS /, "The ticket was refused: ");
}

/** Returns the error in a response, which comes from the node or from a proxy before it. */
function reasonOf(body: string, status: number): string {
  try {
    return String(JSON.parse(body).error);
  } catch {
    return `The request failed with status ${status}: ${body.slice(0, 200)}`;
  }
}
