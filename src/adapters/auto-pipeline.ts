/**
 * Joins commands that are issued together into one HTTP request. @upstash/redis does this when it
 * has a URL, but not when it has a requester.
 */

/** Limits of one pipeline. The length is in characters of JSON, well below the limit of a body. */
const MAX_COMMANDS = 1000;
const MAX_LENGTH = 128 * 1024;

/** Commands that block or change their connection, and would affect the rest of a pipeline. */
const SENT_ALONE =
  /^(?:b[lrz].*|xread.*|wait.*|select|multi|exec|discard|watch|auth|hello|reset|quit|client|ringlet)$/i;

interface Queued {
  readonly json: string;
  readonly resolve: (reply: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** Sends JSON to a path of the HTTP API, and resolves to the parsed response. */
type Post = (path: string, json: string) => Promise<unknown>;

export class AutoPipeline {
  readonly #post: Post;
  #queued: Queued[] = [];
  #length = 0;

  constructor(post: Post) {
    this.#post = post;
  }

  /** Resolves to the command's reply: `{ result }` or `{ error }`. */
  send(command: unknown): Promise<unknown> {
    const json = JSON.stringify(command);
    if (!canShare(command)) return this.#post("/", json);
    if (this.#queued.length === MAX_COMMANDS || this.#length + json.length > MAX_LENGTH) {
      this.#flush();
    }
    if (this.#queued.length === 0) void Promise.resolve().then(() => this.#flush());
    this.#length += json.length;
    return new Promise((resolve, reject) => this.#queued.push({ json, resolve, reject }));
  }

  #flush(): void {
    const queued = this.#queued;
    if (queued.length === 0) return;
    this.#queued = [];
    this.#length = 0;
    this.#post("/pipeline", `[${queued.map(({ json }) => json).join(",")}]`).then(
      (replies) => {
        // A response that is not an array is an error for the whole request.
        for (const [i, { resolve }] of queued.entries()) {
          resolve(Array.isArray(replies) ? replies[i] : replies);
        }
      },
      (error: unknown) => {
        for (const { reject } of queued) reject(error);
      },
    );
  }
}

/** The node refuses a whole pipeline if one command is malformed, so such a command goes alone. */
function canShare(command: unknown): boolean {
  return (
    Array.isArray(command) &&
    command.length !== 0 &&
    !SENT_ALONE.test(String(command[0])) &&
    command.every(
      (word) => typeof word === "string" || typeof word === "boolean" || Number.isFinite(word),
    )
  );
}
