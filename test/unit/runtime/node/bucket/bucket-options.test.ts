import { expect, it } from "vitest";
import {
  parseBucketKey,
  parseBucketUrl,
  type S3Location,
} from "../../../../../src/runtime/node/bucket/bucket-options.ts";
import { addressOf } from "../../../../../src/runtime/node/bucket/s3-access.ts";

it.for([
  ["s3://shop", ""],
  ['\ufeff "S3://shop//a///b/" \r\n', "a/b/"],
  ["'s3://shop/a ?'", "a/"],
  ["s3://shop/my app+1/100%/ü", "my app+1/100%/ü/"],
  ["s3://shop/my%20app/%2541/a%3Fb%23/me@home", "my app/%41/a?b#/me@home/"],
])("parses the prefix of %j", ([url, prefix]) => {
  const location = parseBucketUrl(url);
  expect(location).toMatchObject({ kind: "s3", bucket: "shop", prefix });
  expect(parseBucketUrl(location.url)).toEqual(location);
});

it("normalizes parameters", () => {
  const url = "s3://shop/a/?Region=auto& ENDPOINT = HTTP%3A%2F%2FHost:9000/&credentials=AWS&";
  expect(parseBucketUrl(url).url).toBe(
    "s3://shop/a?endpoint=http://host:9000&region=auto&credentials=aws",
  );
});

it.for([
  ["FILE:///srv//my data/", false, "/srv/my data"],
  ["file:/srv/100%/a%20b", false, "/srv/100%/a b"],
  ["file://localhost/srv/a", false, "/srv/a"],
  ["file:///C:/Users/a%20b/", true, "C:\\Users\\a b"],
  ["file://C:\\Users\\a@b", true, "C:\\Users\\a@b"],
  ["file://server/share/a", true, "\\\\server\\share\\a"],
] as const)("parses the directory %s", ([url, isWindows, path]) => {
  const location = parseBucketUrl(url, isWindows);
  expect(location).toMatchObject({ kind: "directory", path });
  expect(parseBucketUrl(location.url, isWindows)).toEqual(location);
});

it.for([
  ["", "must have the form s3://"],
  ["shop/a", "must have the form s3://"],
  ["/srv/my data", "write file:///srv/my%20data"],
  ["C:\\data\\a", "write file:///C:/data/a"],
  ["file://./data", "three slashes"],
  ["file://data/a", "three slashes"],
  ["file:///C:/a", "Windows drive letter"],
  ["file:///", "root directory"],
  ["file:///a?region=b", "takes no parameters"],
  ["gs://shop", "Google Cloud Storage (gs://) is not supported"],
  ["s3://shop?endpoint=https://storage.googleapis.com", "Google Cloud Storage"],
  ["az://shop", "Azure"],
  ["https://me.blob.core.windows.net/shop", "Azure"],
  ["https://s3.console.aws.amazon.com/s3/buckets/shop", "is a web address"],
  ["s3:/shop", "two slashes"],
  ["s3:///prefix", "two slashes"],
  ["s3://Shop", "lower-case"],
  ["s3://localhost:9000/shop", "?endpoint="],
  ["s3://shop/../a", '".."'],
  ["s3://shop/a # production", "Remove the comment"],
  ["s3://shop/a\u200b", "invisible"],
  ["s3://shop/a&region=b", "needs ?"],
  [`s3://shop/${"ü".repeat(500)}`, "shorter prefix"],
  ["s3://shop?regoin=a", '"regoin"; the closest match is region'],
  ["s3://shop?region=a&region=b", "twice"],
  ["s3://shop?region=", "code of a region"],
  ["s3://shop?endpoint=localhost:9000", "must start with https://"],
  ["s3://shop?endpoint=http://a?region=b", "separate parameters with &"],
  ["s3://id:SECRET@shop", "must not contain credentials"],
  ["s3://id:SECRET/a+b@shop/a", "must not contain credentials"],
  ["s3://shop?endpoint=http://id:SECRET@host", "must not contain credentials"],
  ["s3://shop?secretAccessKey=SECRET", "must not contain credentials"],
  ["s3://shop?credentials=SECRET", "must be aws"],
  ["https://id:SECRET@host/shop", "is a web address"],
])("refuses %j with the remedy", ([url, text]) => {
  const parse = () => parseBucketUrl(url, false);
  expect(parse).toThrow(text);
  const message = expect.not.stringContaining(":SECRET");
  expect(parse).toThrow(expect.objectContaining({ code: "BAD_SETTING", message }));
  expect(parse).not.toThrow(/\bSECRET\b/);
});

it("ignores white space and quotes around a key, and refuses a short or empty key", () => {
  const key = "k".repeat(32);
  expect(parseBucketKey(` "${key}"\r\n`)).toBe(key);
  expect(() => parseBucketKey(` ${key.slice(1)} `)).toThrow("at least 32 characters");
  expect(() => parseBucketKey("")).toThrow("is empty");
});

const ENDPOINTS = { AWS_ENDPOINT_URL: "http://all", AWS_ENDPOINT_URL_S3: " http://s3/ " };

it.for([
  ["s3://shop", {}, "https://shop.s3.us-east-1.amazonaws.com"],
  ["s3://a.b", { AWS_DEFAULT_REGION: "eu-west-1" }, "https://s3.eu-west-1.amazonaws.com/a.b"],
  ["s3://shop", { AWS_REGION: "cn-north-1" }, "https://shop.s3.cn-north-1.amazonaws.com.cn"],
  ["s3://shop?region=EU-west-1", { AWS_REGION: "a" }, "https://shop.s3.eu-west-1.amazonaws.com"],
  ["s3://shop", ENDPOINTS, "http://s3/shop"],
  ["s3://shop", { ...ENDPOINTS, AWS_ENDPOINT_URL_S3: "" }, "http://all/shop"],
  ["s3://shop?endpoint=https://host/v1/s3", ENDPOINTS, "https://host/v1/s3/shop"],
  ["s3://shop?endpoint=https://host/shop", {}, "https://host/shop"],
  ["s3://shop?endpoint=https://host&style=virtual", {}, "https://shop.host"],
] as const)("derives the address of %s with %j", ([url, environment, base]) => {
  expect(addressOf(parseBucketUrl(url) as S3Location, environment).base).toBe(base);
});

it("names the variable or the region that is wrong", () => {
  const location = parseBucketUrl("s3://shop") as S3Location;
  expect(() => addressOf(location, { AWS_ENDPOINT_URL: "a:1" })).toThrow("AWS_ENDPOINT_URL must");
  expect(() => addressOf(location, { AWS_REGION: "auto" })).toThrow("AWS has no region auto");
});
