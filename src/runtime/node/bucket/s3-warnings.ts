// Finds the settings that other S3 clients follow and Ringlet ignores. Following them would move an
// existing deployment to another store. Their values may contain secrets, and are never repeated.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import type { S3Location } from "./bucket-options.ts";
import { type Environment, optionalVariable, type S3Address } from "./s3-access.ts";

/**
 * Returns one message for each ignored setting that would have had an effect. Rejects with
 * RingletError BAD_SETTING if the data would not go to the FIPS endpoint that a setting demands.
 */
export async function ignoredSettings(
  location: S3Location,
  { base, region, isAws }: S3Address,
  environment: Environment,
): Promise<string[]> {
  const read = (name: string) => optionalVariable(environment, name);
  const warnings: string[] = [];
  const using = `Ringlet uses ${base} in the region ${region}`;
  const ignore = (setting: string, remedy: string) =>
    warnings.push(`${using}, and ignores ${setting}. ${remedy}`);

  const hasRegion = Boolean(location.region ?? read("AWS_REGION") ?? read("AWS_DEFAULT_REGION"));
  const usesSdk = location.credentials === "aws";
  const profileName = read("AWS_PROFILE");
  const mayExpectProfile = usesSdk || profileName !== undefined || isAws;
  const profile = mayExpectProfile ? await readProfile(profileName, environment) : undefined;

  if (isAws) {
    for (const name of ENDPOINT_VARIABLES.filter(read)) ignore(name, SET_ENDPOINT);
    for (const key of ["endpoint_url", "services"]) {
      if (profile?.has(key)) ignore(`${key} in the AWS profile`, SET_ENDPOINT);
    }
    for (const key of ["use_fips_endpoint", "use_dualstack_endpoint"]) {
      const name = `AWS_${key.toUpperCase()}`;
      if ((read(name) ?? profile?.get(key))?.toLowerCase() !== "true") continue;
      const setting = read(name) ? name : `${key} in the AWS profile`;
      if (key === "use_fips_endpoint") throw notFips(setting, region);
      ignore(setting, SET_ENDPOINT);
    }
    if (location.sse?.startsWith("aws:kms") && location["sse-kms-key-id"] === undefined) {
      warnings.push(
        `With sse=${location.sse} and no key, AWS encrypts objects with its managed key aws/s3, and ignores the bucket's default key. Add sse-kms-key-id to the bucket URL, with the ARN of the key to use.`,
      );
    }
    if (location.region === undefined && /\.[a-z]{2,}$|^(localhost|minio)$/.test(location.bucket)) {
      warnings.push(
        `${using}, because it takes ${location.bucket} for the name of a bucket at AWS. If it is a host, write s3://name/prefix?endpoint=https://host. Otherwise, add region=${region} to the bucket URL.`,
      );
    }
  }
  if (!hasRegion) {
    for (const name of ["AWS_S3_REGION", "S3_REGION"]) {
      if ((read(name) ?? region) !== region) ignore(name, SET_REGION);
    }
    if ((profile?.get("region") ?? region) !== region) {
      ignore("region in the AWS profile", SET_REGION);
    }
  }
  if (profileName !== undefined && !usesSdk) {
    ignore("AWS_PROFILE", "To use the profile's keys, add credentials=aws to the bucket URL.");
  }
  if (base.startsWith("https:") && read("AWS_CA_BUNDLE") && !read("NODE_EXTRA_CA_CERTS")) {
    ignore("AWS_CA_BUNDLE", "Set NODE_EXTRA_CA_CERTS to that file.");
  }
  return warnings;
}

const notFips = (setting: string, region: string): RingletError =>
  new RingletError(
    "BAD_SETTING",
    `${setting} demands a FIPS endpoint, but the bucket URL names none. Nothing was sent. Add endpoint=https://s3-fips.${region}.amazonaws.com&style=virtual to the bucket URL, or another endpoint of your choice.`,
  );

const ENDPOINT_VARIABLES = [
  "AWS_ENDPOINT",
  "AWS_S3_ENDPOINT",
  "AWS_S3_ENDPOINT_URL",
  "S3_ENDPOINT",
  "S3_ENDPOINT_URL",
];
const SET_ENDPOINT = "To choose the endpoint, add endpoint=https://host to the bucket URL.";
const SET_REGION = "To choose the region, add region=name to the bucket URL.";

/** Returns a profile's settings from the AWS config file, or none if the file is unreadable. */
async function readProfile(name: string | undefined, environment: Environment) {
  const read = (variable: string) => optionalVariable(environment, variable);
  const home = read("HOME") ?? read("USERPROFILE");
  const file = read("AWS_CONFIG_FILE") ?? (home && join(home, ".aws", "config"));
  const text = file ? await readFile(file, "utf8").catch(() => "") : "";
  const settings = new Map<string, string>();
  let section: string | undefined;
  for (const line of text.split("\n")) {
    section = /^\s*\[\s*(?:profile\s+)?"?(.*?)"?\s*\]/.exec(line)?.[1] ?? section;
    const [, key, value] = /^\s*(\w+)\s*=\s*(\S+)/.exec(line) ?? [];
    if (key && value && section === (name ?? "default")) settings.set(key.toLowerCase(), value);
  }
  return settings;
}
