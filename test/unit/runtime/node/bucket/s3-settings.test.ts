// The choices of the S3 client that need no request: hosts, proxies, warnings and timeouts.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import {
  parseBucketUrl,
  type S3Location,
} from "../../../../../src/runtime/node/bucket/bucket-options.ts";
import { openBucket } from "../../../../../src/runtime/node/bucket/open-bucket.ts";
import { chooseProxy } from "../../../../../src/runtime/node/bucket/proxy-choice.ts";
import { addressOf } from "../../../../../src/runtime/node/bucket/s3-access.ts";
import { S3Timeouts } from "../../../../../src/runtime/node/bucket/s3-timeouts.ts";
import { ignoredSettings } from "../../../../../src/runtime/node/bucket/s3-warnings.ts";
import { testDirectory } from "../../../../system/helpers/certificates.ts";

const at = (url: string) => parseBucketUrl(url) as S3Location;

it.for([
  ["s3://shop.nyc3.digitaloceanspaces.com/db", "?endpoint="],
  ["s3://gateway.storjshare.io/shop", "?endpoint="],
  ["s3://10.0.0.1/shop", "?endpoint="],
  ["s3://shop?region=us-west-004", "AWS has no region"],
  ["s3://shop--use1-az4--x-s3", "S3 Express"],
  ["s3://shop?sse=yes", "AES256"],
  ["s3://shop?sse=AES256&sse-kms-key-id=a", "needs sse=aws:kms"],
  ["s3://shop?kmsKeyId=a", "sse-kms-key-id"],
  ["s3://shop?proxy=http://me:word@host", "proxy=env"],
])("refuses %s", ([url, text]) => {
  expect(() => addressOf(at(url), {})).toThrow(text);
});

it("finds the European Sovereign Cloud", () => {
  expect(addressOf(at("s3://shop?region=eusc-de-east-1"), {}).base).toBe(
    "https://shop.s3.eusc-de-east-1.amazonaws.eu",
  );
});

it.for([
  ["", {}, false],
  ["", { NODE_USE_ENV_PROXY: "1" }, true],
  ["", { NODE_OPTIONS: "--a --use-env-proxy" }, true],
  ["proxy=none", { NODE_USE_ENV_PROXY: "1" }, false],
  ["proxy=env", { NO_PROXY: "ore.test, store.test:80" }, true],
  ["proxy=env", { NO_PROXY: "a, .Store.test" }, false],
  ["proxy=env", { no_proxy: "store.test:443" }, false],
  ["proxy=env", { NO_PROXY: "*" }, false],
  ["proxy=env&endpoint=https://10.1.2.3", { NO_PROXY: "10.0.0.0/8" }, false],
  ["proxy=env&endpoint=https://10.1.2.3", { NO_PROXY: "10.0.0.0/16" }, true],
] as const)("chooses the proxy for %j with %j: %s", ([query, more, isUsed]) => {
  const location = at(`s3://shop?${query}`);
  const store = new URL(location.endpoint ?? "https://s3.store.test");
  const { url } = chooseProxy(location, store, { HTTPS_PROXY: "proxy:3128\r", ...more });
  expect(url?.origin).toBe(isUsed ? "http://proxy:3128" : undefined);
});

it.for([
  ["s3://shop", {}, []],
  ["s3://shop?sse=aws:kms", {}, ["managed key aws/s3"]],
  ["s3://shop?sse=aws:kms&sse-kms-key-id=alias/shop", {}, []],
  ["s3://shop", { AWS_ENDPOINT: "http://other" }, ["AWS_ENDPOINT"]],
  ["s3://shop?endpoint=http://other", { AWS_ENDPOINT: "http://other" }, []],
  ["s3://shop", { AWS_USE_FIPS_ENDPOINT: "false", AWS_USE_DUALSTACK_ENDPOINT: "true" }, ["DUAL"]],
  ["s3://shop?endpoint=https://fips.test", { AWS_USE_FIPS_ENDPOINT: "true" }, []],
  ["s3://shop?credentials=aws", { AWS_PROFILE: "b" }, ["endpoint_url in", "region in"]],
  ["s3://minio.example.com/shop", {}, ["If it is a host"]],
  ["s3://backup.example.com?region=us-east-1", {}, []],
] as const)("warns for %s with %j, and keeps the address", async ([url, more, texts]) => {
  const file = join(testDirectory(), "config");
  writeFileSync(
    file,
    "\ufeff[profile b]\r\nregion=auto\r\nendpoint_url = http://b\r\n[default]\r\n",
  );
  const environment = { AWS_CONFIG_FILE: file, ...more };
  const address = addressOf(at(url), environment);
  expect(address).toEqual(addressOf(at(url), {}));
  expect(await ignoredSettings(at(url), address, environment)).toEqual(
    texts.map((text) => expect.stringContaining(text)),
  );
});

it("refuses the usual endpoint of AWS if a FIPS endpoint is demanded", async () => {
  const environment = {
    AWS_ACCESS_KEY_ID: "id",
    AWS_SECRET_ACCESS_KEY: "key",
    AWS_USE_FIPS_ENDPOINT: "TRUE",
  };
  await expect(openBucket({ url: "s3://shop?region=us-west-2", environment })).rejects.toThrow(
    "endpoint=https://s3-fips.us-west-2.amazonaws.com",
  );
});

it("lengthens a timeout beside fast requests, and shortens it after a fast reply", () => {
  const timeouts = new S3Timeouts();
  for (const ms of [5000, 10_000, 20_000, 30_000, 30_000]) {
    expect(timeouts.of("read", "a")).toBe(ms);
    timeouts.noteTimeout("read", "a", ms);
    timeouts.noteReply("read", "b", 1);
  }
  timeouts.noteReply("read", "a", 6000);
  expect(timeouts.of("read", "c")).toBe(12_000);
  timeouts.noteReply("read", "a", 1);
  expect(timeouts.of("read", "a")).toBe(5000);
});
