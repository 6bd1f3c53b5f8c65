/**
 * Suppresses warnings that would repeat on every retry. A warning is logged only if it differs from
 * the previous warning on the same topic.
 */
import type { Logger } from "../base/logger.ts";

/** Maximum number of topics tracked. The least recently used topic is evicted first. */
const MAX_TOPICS = 1024;

export class RepeatedLog {
  readonly #log: Logger;
  readonly #last = new Map<string, string>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /**
   * Logs `message` unless `reason` matches the previous reason for `topic`. Numbers are ignored
   * when reasons are compared.
   */
  say(topic: string, reason: string, message: string): void {
    const kind = reason.replace(/\d+/g, "#");
    const isNews = this.#last.get(topic) !== kind;
    this.#last.delete(topic);
    this.#last.set(topic, kind);
    if (this.#last.size > MAX_TOPICS) {
      for (const oldest of this.#last.keys()) {
        this.#last.delete(oldest);
        break;
      }
    }
    if (isNews) this.#log.warn(message);
  }

  /** Marks a problem as resolved, so that it is logged again if it recurs. */
  forget(topic: string): void {
    this.#last.delete(topic);
  }
}
