// The flags of `ringlet compare`.

import type { Flag } from "../../base/settings/flag.ts";

export const REPORT_FLAGS = [
  {
    name: "json",
    value: "",
    isSwitch: true,
    description: "Print the result as one JSON object.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "expiry-tolerance",
    value: "ms",
    description: "Expiry times of a key that differ by at most this much count as equal.",
    default: "100",
    flagOnly: true,
    alsoCalled: ["ttl-tolerance", "tolerance"],
  },
  {
    name: "max-listed",
    value: "number",
    description:
      "List at most this many differences, and as many keys that were not verified. All are counted.",
    default: "100",
    flagOnly: true,
    alsoCalled: ["limit"],
  },
  {
    name: "keys-only",
    value: "",
    isSwitch: true,
    description: "Do not compare function libraries and the definitions of search indexes.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["skip-functions"],
  },
  {
    name: "match",
    value: "pattern",
    description:
      "Compare only the keys that match this glob pattern, as in SCAN. Implies --keys-only.",
    default: "all keys",
    flagOnly: true,
    alsoCalled: ["pattern", "prefix", "filter"],
  },
  {
    name: "one-way",
    value: "",
    isSwitch: true,
    description: "Check that B has everything that A has, and ignore what only B has.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["subset", "ignore-extra"],
  },
  {
    name: "show-values",
    value: "",
    isSwitch: true,
    description: "Print the differing parts of values, which may be confidential.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["values", "verbose"],
  },
] as const satisfies readonly Flag[];

/** The flags that say how the command connects to each side. */
export const SIDE_FLAGS = { A: flagsOf("A"), B: flagsOf("B") } as const;

export const COMPARE_FLAGS: readonly Flag[] = [
  ...REPORT_FLAGS,
  ...Object.values(SIDE_FLAGS).flatMap(({ tls, instance, secretFile }) => [
    ...tls,
    instance,
    secretFile,
  ]),
];

function flagsOf(side: string) {
  const prefix = `${side.toLowerCase()}-`;
  const flag = (name: string, value: string, description: string, unset = "none"): Flag => ({
    name: prefix + name,
    value,
    description,
    default: unset,
    flagOnly: true,
    alsoCalled: [name],
  });
  return {
    tls: [
      flag(
        "cacert",
        "path",
        `CA certificates for verifying the certificate of ${side} (PEM). Implies TLS.`,
        "the CAs that Node.js trusts",
      ),
      flag("cert", "path", `Client certificate (PEM), if ${side} requires one.`),
      flag("key", "path", `Private key of the client certificate for ${side} (PEM).`),
    ],
    instance: flag(
      "instance",
      "address",
      `The peer address of an application instance, instead of the argument ${side}.`,
    ),
    secretFile: flag(
      "cluster-secret-file",
      "path",
      `File with the cluster secret, for --${prefix}instance.`,
      "the secret in RINGLET_CLUSTER_SECRET",
    ),
  } as const;
}
