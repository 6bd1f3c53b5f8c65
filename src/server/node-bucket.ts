// What the commands and the doors know about a node's bucket.

import type { KeyspaceDisk } from "../engine/keyspace.ts";
import type { Settling } from "../store/disk/held-stream.ts";

export interface NodeBucket {
  /** Set if the bucket is the data's home, and so takes the place of a disk. */
  readonly home: { readonly output: Settling; readonly disk: KeyspaceDisk } | undefined;
  /** Returns the fields for INFO persistence. */
  info(): readonly (readonly [name: string, value: string | number])[];
}
