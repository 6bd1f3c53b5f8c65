// Tests that a server does not start without a protection that a misnamed variable asks for.
import { expect, it } from "vitest";
import { readInvocation } from "../../../../src/cli/arguments/options.ts";

const serve = (environment: Record<string, string>) => () =>
  readInvocation(["serve"], { RINGLET_BUCKET: "s3://shop/cache", ...environment });

it.for([
  ["REQUIRE_PASS", "REQUIREPASS"],
  ["REQUIERPASS", "REQUIREPASS"],
  ["REQUIREPASS_FILE", "REQUIREPASS"],
  ["PASSWORD_FILE", "REQUIREPASS"],
  ["PASS", "REQUIREPASS"],
  ["ACL_FILE", "ACLFILE"],
  ["TICKET_KEYS_FILE", "TICKET_KEYS"],
  ["TICKET_KEY", "TICKET_KEYS"],
  ["DISABLED_COMMANDS", "DISABLE_COMMANDS"],
  ["TLS_CERT", "TLS_CERT_FILE"],
  ["TLS_CERT_FLIE", "TLS_CERT_FILE"],
  ["PEER_TLS_CERT_PATH", "PEER_TLS_CERT_FILE"],
  ["BUCKET_KEY_FILE", "BUCKET_KEY"],
  ["ENCRYPTION_KEY", "BUCKET_KEY"],
])("RINGLET_%s stops the start, unless RINGLET_%s is set", ([wrong, right]) => {
  const environment = { [`RINGLET_${wrong}`]: "sesame" };
  expect(serve(environment)).toThrow(`: set RINGLET_${right} to `);
  expect(serve(environment)).not.toThrow("sesame");
  expect(serve({ ...environment, [`RINGLET_${right}`]: "sesame" })).not.toThrow();
});

it.for([
  ["RINGLET_URL", "redis://cache"],
  ["RINGLET_PATH", "/opt/ringlet"],
  ["RINGLET_AUTHOR", "ada"],
  ["RINGLET_BUCKET_REGION", "eu-west-1"],
  ["RINGLET_BUCKET_ACCESS_KEY", "id"],
  ["RINGLET_MAXMEMRY", "1gb"],
  ["RINGLET_AUTH_SERVICE_HOST", "10.0.0.1"],
  ["RINGLET_PASSWORD_FILE", ""],
])("%s=%s does not stop the start", ([name, value]) => {
  expect(serve({ [name!]: value! })).not.toThrow();
});

it("a key for a bucket is not missed by a server that has no bucket", () => {
  expect(() => readInvocation(["serve"], { RINGLET_ENCRYPTION_KEY: "a" })).not.toThrow();
});
