// The arguments of `ringlet bucket`. Nothing here sends a request.
import { expect, it } from "vitest";
import { unknownVariables } from "../../../src/cli/arguments/environment.ts";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { readSource, readTarget } from "../../../src/cli/bucket/places.ts";
import { parseTime } from "../../../src/cli/bucket/time.ts";

const TIME = Date.UTC(2027, 0, 5, 14, 2, 10);

it.each<[string, number]>([
  ["2027-01-05 14:02:10Z", 0],
  [' "2027-01-05t14:02:10.25z"\r\n', 250],
  ["2027-01-05T14:02:10.123999Z", 123],
  ["2027-01-05  14:02:10 UTC", 0],
  ["2027-01-05 14:02Z", -10_000],
  ["2027-01-05T15:02:10+01:00", 0],
  ["2027-01-05 19:32:10,5 +0530", 500],
  ["2027-01-05 9:02:10 GMT\u22125", 0],
  [`${TIME / 1000}`, 0],
  [`@${TIME / 1000}.007`, 7],
  [`${TIME + 1}`, 1],
  ["10m ago", -600_000],
  ["1h30m ago", -5_400_000],
  ["1.5 Days 2 seconds ago", -129_602_000],
])("reads the time %j", (text, offsetMs) => {
  expect(parseTime(text, TIME)).toBe(TIME + offsetMs);
});

it.each([
  ["2027-01-05 14:02:10", 'needs a time zone: write "2027-01-05 14:02:10Z" for UTC'],
  ["2027-01-05 14:02:10 CET", 'names of time zones: write "2027-01-05 14:02:10Z"'],
  ...["", "ago", "10m", "1 month ago", "5ms ago", "99999d ago", "20270105", "2027-01-05"]
    .concat(["2027-02-30 14:02Z", "2027-01-05 24:00Z", "2027-01-05 2:02 PM", "2027-01-05 14:02+15"])
    .map((text) => [text, "--at cannot be"]),
])("refuses the time %j", (text, message) => {
  expect(() => parseTime(text, TIME)).toThrow(message);
});

const read = (line: string, environment = {}) =>
  readInvocation(["bucket", ...line.split(" ")], environment);

it("takes the URL from an argument, or else from RINGLET_BUCKET", () => {
  const environment = { RINGLET_BUCKET: "s3://other", RINGLET_BUCKET_KEY: "a" };
  const [source, to] = ["s3://one/a?region=auto", "s3://one/b?region=auto"];
  expect(read(`restore --to ${to} ${source}`, environment).options).toMatchObject({ source, to });
  expect(read("status --verify", environment).options).toMatchObject({ source: "s3://other" });
  expect(unknownVariables({ ...environment, RINGLET_TO_BUCKET_KEY: "b" }, "bucket")).toEqual([]);
});

it.each([
  ["status", "give the URL of a bucket, or set RINGLET_BUCKET"],
  ["status s3://one --at 1", "--at is for ringlet bucket restore"],
  ["status s3://one --verify --verify-latest", "--verify-latest is for a quicker check"],
  ["restore s3://one --verify-latest", "--verify-latest is for ringlet bucket status"],
  ["restore s3://one", "--to dump.rdb"],
  ["restore s3://one s3://key:secret@two", /^give one bucket to read. The .* follows --to$/],
  ["restore s3://one --at 2027-01-05 14:02Z --to a.rdb", "quote a value with spaces"],
  ["restore s3://one --to s3://two --replace", "--replace is for a restore into an RDB file"],
  ["restore a.rdb --to s3://two --at 1", "--at is for a restore from the URL of a bucket"],
])("refuses ringlet bucket %s", (line, message) => {
  expect(() => read(line)).toThrow(message);
});

const AT = "?endpoint=http://127.0.0.1:1";
const targetOf = (source: string, target: string, environment = {}) =>
  readTarget(target, environment, readSource(source, environment));

it("refuses a target that overlaps the source, or that has lost the source's endpoint", () => {
  for (const prefix of ["", "/a", "/a/", "/a/log"]) {
    expect(() => targetOf(`s3://one/a${AT}`, `s3://one${prefix}${AT}/`)).toThrow("overlaps");
  }
  expect(() => targetOf("s3://one/a?region=eu-west-1", "s3://one/a/b")).toThrow("overlaps");
  expect(() => targetOf(`s3://one/a${AT}`, "s3://one/b")).toThrow("would go to AWS");
  for (const url of [`s3://one/ab${AT}`, `s3://one/a${AT}0`, "s3://one/a?region=eu-west-1"]) {
    expect(targetOf(`s3://one/a${AT}`, url).location.url).toBe(url);
  }
});

it("gives the target the source's key, unless its own variable is set", () => {
  const [one, other] = ["1".repeat(32), "2".repeat(32)];
  const keyOf = (own?: string) =>
    targetOf("s3://one", "s3://two", { RINGLET_BUCKET_KEY: one, RINGLET_TO_BUCKET_KEY: own }).key;
  expect([keyOf(), keyOf(other), keyOf("None\r")]).toEqual([one, other, undefined]);
  expect(() => keyOf("")).toThrow("The bucket key in RINGLET_TO_BUCKET_KEY is empty");
});
