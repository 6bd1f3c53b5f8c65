// The flags of `ringlet bucket`.

import type { Flag } from "../../base/settings/flag.ts";

export const BUCKET_FLAGS = [
  {
    name: "bucket",
    value: "url",
    description:
      "The bucket to read: s3://name/prefix?endpoint=… or file:///path. It also works without --bucket, and restore also accepts an RDB file. The key of an encrypted bucket comes from RINGLET_BUCKET_KEY.",
    default: "none",
    alsoCalled: ["from", "source", "url"],
  },
  {
    name: "verify",
    value: "",
    isSwitch: true,
    description: "For status: load every snapshot and record that a restore can need.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "verify-latest",
    value: "",
    isSwitch: true,
    description:
      "For status: load only the latest state, which is the newest snapshot and the records after it.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["latest", "quick"],
  },
  {
    name: "at",
    value: "time",
    description:
      'For restore: a time with its zone ("2027-01-05 14:02:10Z", 2027-01-05T15:02:10.250+01:00), a Unix time, or an age ("10m ago").',
    default: "the latest data",
    flagOnly: true,
    alsoCalled: ["time", "timestamp"],
  },
  {
    name: "to",
    value: "file|url",
    description:
      "For restore: an RDB file, or the URL of an empty prefix. The prefix gets the source's key, unless RINGLET_TO_BUCKET_KEY is another key or none.",
    default: "none",
    flagOnly: true,
    alsoCalled: ["output", "out", "file"],
  },
  {
    name: "replace",
    value: "",
    isSwitch: true,
    description: "For restore: replace the RDB file if it exists.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["force", "overwrite"],
  },
  {
    name: "allow-older",
    value: "",
    isSwitch: true,
    description:
      "For restore with --at: accept data that may lack writes from before that time, because the writer was down or paused, or a clock was wrong. Otherwise the command fails with BUCKET_TIME.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "allow-partial",
    value: "",
    isSwitch: true,
    description:
      "For restore: leave out what cannot be restored, such as ACL users in an RDB file, or the end of a truncated file. It also accepts data that does not match its digest. Otherwise the command fails with BUCKET_PARTIAL or VERIFICATION_FAILED.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "target",
    value: "redis|valkey",
    description: "For restore: the server that must load the RDB file, if hash fields expire.",
    default: "redis",
    flagOnly: true,
  },
] as const satisfies readonly Flag[];
