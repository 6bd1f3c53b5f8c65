// Derives the address and the credentials of an S3 bucket from its URL and the environment.
import { RingletError } from "../../../base/errors.ts";
import { awsEndpoint } from "./aws-endpoint.ts";
import { parseEndpoint, parseRegion, type S3Location, unwrapped } from "./bucket-options.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface S3Address {
  /** The bucket's HTTP URL, without a trailing slash. */
  readonly base: string;
  readonly region: string;
  /** False if an endpoint was given. */
  readonly isAws: boolean;
}

/** Parameters of the URL take precedence over variables. Throws RingletError BAD_SETTING. */
export function addressOf(location: S3Location, environment: Environment): S3Address {
  const first = (parse: typeof parseRegion, ...names: string[]): string | undefined => {
    const name = names.find((each) => variable(environment, each) !== undefined);
    return name && parse(variable(environment, name)!, name);
  };
  const { bucket } = location;
  const ignoresEndpoints = variable(environment, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");
  const endpoint =
    location.endpoint ??
    (ignoresEndpoints?.toLowerCase() === "true"
      ? undefined
      : first(parseEndpoint, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"));
  const isAws = endpoint === undefined;
  const named =
    location.region ?? first(parseRegion, "AWS_REGION", "AWS_DEFAULT_REGION") ?? "us-east-1";
  const region = isAws ? named.toLowerCase() : named;
  const { protocol, host, pathname } = new URL(endpoint ?? awsEndpoint(bucket, region));
  // Some consoles show the endpoint with the bucket's name as its path.
  const path = pathname === "/" || pathname === `/${bucket}` ? "" : pathname;
  // The certificates of AWS do not cover a name with dots.
  const style = location.style ?? (isAws && !/[._]/.test(bucket) ? "virtual" : "path");
  const base =
    style === "path"
      ? `${protocol}//${host}${path}/${bucket}`
      : `${protocol}//${bucket}.${host}${path}`;
  if (!URL.canParse(base)) {
    throw new RingletError(
      "BAD_SETTING",
      "style=virtual needs an endpoint with a host name. Remove the parameter from the bucket URL.",
    );
  }
  return { base, region, isAws };
}

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

/** Returns the current credentials. `isExpired` is true if the store has refused the last ones. */
export type CredentialSource = (isExpired: boolean) => Promise<Credentials>;

/** Contacts no service. Rejects with RingletError BUCKET_CREDENTIALS. */
export async function credentialsOf(
  location: S3Location,
  environment: Environment,
): Promise<CredentialSource> {
  if (location.credentials === "aws") return roleCredentials(location.url);
  let credentials = keysIn(environment, location);
  return async (isExpired) => {
    // The application may have renewed a session token in process.env.
    if (isExpired) credentials = keysIn(environment, location);
    return credentials;
  };
}

function keysIn(environment: Environment, location: S3Location): Credentials {
  const required = (name: string): string => {
    const value = variable(environment, name);
    if (value !== undefined) return value;
    throw badCredentials(
      `The bucket ${location.url} needs credentials, but ${name} is not set. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. To use a cloud role or an AWS profile, add the parameter credentials=aws to the URL.`,
    );
  };
  const credentials = {
    accessKeyId: required("AWS_ACCESS_KEY_ID"),
    secretAccessKey: required("AWS_SECRET_ACCESS_KEY"),
    sessionToken: variable(environment, "AWS_SESSION_TOKEN"),
  };
  if (!isUsable(credentials)) {
    throw badCredentials(
      "AWS_ACCESS_KEY_ID or AWS_SESSION_TOKEN contains a space, a line break or a character outside ASCII. Copy the value again.",
    );
  }
  return credentials;
}

const PROVIDER = "@aws-sdk/credential-provider-node";

interface ProviderModule {
  defaultProvider(): (options?: { forceRefresh: boolean }) => Promise<Credentials>;
}

/** The SDK caches and renews the credentials, and reads the process's own environment. */
async function roleCredentials(url: string): Promise<CredentialSource> {
  let provide: ReturnType<ProviderModule["defaultProvider"]>;
  try {
    // @ts-expect-error The package is not installed here. tools/bundle.mjs hides it from bundlers.
    const sdk: ProviderModule = await import("@aws-sdk/credential-provider-node");
    provide = sdk.defaultProvider();
  } catch (cause) {
    throw badCredentials(
      `credentials=aws in the bucket URL needs the package ${PROVIDER}, which could not be loaded. Run "npm install ${PROVIDER}". A bundled application needs it in node_modules too.`,
      { cause },
    );
  }
  let hasWorked = false;
  return async (isExpired) => {
    let problem = "an invalid reply";
    try {
      const credentials = await provide({ forceRefresh: isExpired });
      if (isUsable(credentials)) {
        hasWorked = true;
        return credentials;
      }
    } catch (error) {
      // The message may quote a file or a reply that contains credentials.
      problem = error instanceof Error ? error.name : "an error";
    }
    throw new RingletError(
      hasWorked ? "BUCKET_UNAVAILABLE" : "BUCKET_CREDENTIALS",
      `The AWS SDK provided no credentials for the bucket ${url} (${problem}). Check the role of this instance or the AWS profile, for example with "aws sts get-caller-identity".`,
    );
  };
}

/** The error for an invalid HTTP header would quote its value. */
const isUsable = ({ accessKeyId, secretAccessKey, sessionToken }: Credentials): boolean =>
  Boolean(accessKeyId && secretAccessKey) && /^[!-~]+$/.test(accessKeyId + (sessionToken ?? ""));

const variable = (environment: Environment, name: string): string | undefined =>
  unwrapped(environment[name] ?? "") || undefined;

/** Reads a variable, which counts as unset if Deno's --allow-env does not include it. */
export function optionalVariable(environment: Environment, name: string): string | undefined {
  try {
    return variable(environment, name);
  } catch {
    return undefined;
  }
}

const badCredentials = (message: string, options?: ErrorOptions): RingletError =>
  new RingletError("BUCKET_CREDENTIALS", message, options);
