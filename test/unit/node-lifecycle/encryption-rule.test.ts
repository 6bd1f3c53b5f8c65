// Tests when a member of a ring that requires encryption may start.
import { expect, it } from "vitest";
import { Settings } from "../../../src/base/settings/settings.ts";
import { requireMeansToEncrypt } from "../../../src/node-lifecycle/encryption-rule.ts";
import { nodeLinkCrypto } from "../../../src/runtime/node/cluster/link-crypto.ts";

const required = new Settings({ requireEncryption: true });
const bare = { hmacSha256: nodeLinkCrypto.hmacSha256 };

it.each([undefined, ""])(
  "a node with the secret %j does not start if encryption is required",
  (secret) => {
    expect(() => requireMeansToEncrypt(required, secret, nodeLinkCrypto)).toThrow(
      /^requireEncryption: .* this node has none: set the same secret on all members \(--cluster-secret-file/,
    );
  },
);

it("a node does not start if encryption is required and its runtime cannot encrypt", () => {
  expect(() => requireMeansToEncrypt(required, "sixteen characters", bare)).toThrow(
    "this runtime has no AES-256-GCM",
  );
});

it("a node starts if it can encrypt, or if encryption is not required", () => {
  requireMeansToEncrypt(required, "sixteen characters", nodeLinkCrypto);
  requireMeansToEncrypt(new Settings(), undefined, bare);
});
