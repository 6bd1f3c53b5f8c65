// An error of an import that is also reported in a node's log, which must not contain users' data.

import { RdbError } from "../../rdb/rdb-error.ts";

export class ImportError extends RdbError {
  /** The reason without keys, values and the node's error replies, which can quote both. */
  readonly withoutData: string | undefined;

  constructor(code: string, message: string, withoutData?: string, options?: ErrorOptions) {
    super(code, message, options);
    this.withoutData = withoutData;
  }
}

/** Returns true for the errors of an import that has written keys. */
export const hasWrittenKeys = ({ code }: RdbError): boolean =>
  code === "RDB_BROKE_OFF" || code === "VERIFICATION_FAILED";

/** Returns the code of an error reply, such as OOM. */
export const replyCode = (reply: string): string => /^[A-Z]+(?= )/.exec(reply)?.[0] ?? "no reply";
