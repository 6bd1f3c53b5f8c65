/** The sync token of one client, which covers its writes even if its requests overlap. */
import {
  ALL_WRITES,
  mergeTokens,
  readToken,
  SYNC_TOKEN_HEADER,
  type SyncToken,
  tokenText,
} from "./sync-token.ts";

/** With this request header, the fetch() of a client does not add the client's own token. */
export const NO_TOKEN_HEADER = "ringlet-no-sync-token";

export class ClientToken {
  /** The option `readYourWrites`. If it is false, the token still records the writes. */
  isSent = true;
  /** The marks of real writes. */
  #confirmed: SyncToken = new Map();
  /** Marks that a region may lower: those of an assigned token, and ALL_WRITES. */
  #unconfirmed: SyncToken = new Map();

  get current(): SyncToken {
    return mergeTokens(this.#confirmed, this.#unconfirmed);
  }

  get text(): string {
    return tokenText(this.current);
  }

  set text(text: string | undefined) {
    this.#confirmed = new Map();
    this.#unconfirmed = readToken(text);
  }

  /**
   * Begins a request. Returns the token to send, and a function that takes the response's token.
   * That token replaces only the marks that were sent, and not those of concurrent requests.
   */
  begin(isSent = this.isSent): [token: SyncToken, receive: (received: SyncToken) => void] {
    const [confirmed, unconfirmed] = isSent ? [this.#confirmed, this.#unconfirmed] : [];
    const receive = (received: SyncToken) => {
      const real = new Map([...received].filter(([, mark]) => mark !== ALL_WRITES));
      const open = new Map([...received].filter(([, mark]) => mark === ALL_WRITES));
      this.#confirmed = this.#confirmed === confirmed ? real : mergeTokens(this.#confirmed, real);
      if (this.#unconfirmed === unconfirmed) this.#unconfirmed = open;
      else if (open.size > 0) this.#unconfirmed = mergeTokens(this.#unconfirmed, open);
    };
    return [isSent ? this.current : new Map(), receive];
  }

  /** Sends an HTTP request with this token, in addition to the token in its `headers`. */
  async fetch(headers: Headers, send: (token: SyncToken) => Promise<Response>): Promise<Response> {
    const [token, receive] = this.begin(this.isSent && !headers.has(NO_TOKEN_HEADER));
    const response = await send(mergeTokens(readToken(headers.get(SYNC_TOKEN_HEADER)), token));
    const received = response.headers.get(SYNC_TOKEN_HEADER);
    if (received !== null) receive(readToken(received));
    return response;
  }
}

/** Returns a copy of request headers that has the token, unless the token is empty. */
export function withToken(headers: Headers, token: SyncToken): Headers {
  const copy = new Headers(headers);
  if (token.size > 0) copy.set(SYNC_TOKEN_HEADER, tokenText(token));
  return copy;
}
