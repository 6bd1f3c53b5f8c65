// Derives the endpoint of a bucket at AWS, and refuses a bucket that is clearly somewhere else.
import { RingletError } from "../../../base/errors.ts";

/** Throws RingletError BAD_SETTING, so that AWS never gets requests meant for another store. */
export function awsEndpoint(bucket: string, region: string): string {
  const isAddress = /^\d+(\.\d+){3}$/.test(bucket);
  if (isAddress || STORE_DOMAINS.some((domain) => bucket.endsWith(`.${domain}`))) {
    throw new RingletError(
      "BAD_SETTING",
      `The bucket URL has the host ${bucket} in place of the bucket's name. Write s3://name/prefix?endpoint=https://host, without the bucket's name in the host.`,
    );
  }
  if (!/^[a-z]+(-[a-z]+)+-[1-9]\d?$/.test(region)) {
    throw new RingletError(
      "BAD_SETTING",
      `AWS has no region ${region}. Add a region such as region=eu-west-1 to the bucket URL, or endpoint=https://host for another store.`,
    );
  }
  if (bucket.endsWith("--x-s3")) {
    throw new RingletError(
      "BAD_SETTING",
      `${bucket} is a directory bucket (S3 Express One Zone), which does not list its objects in order. Use a general purpose bucket.`,
    );
  }
  if (region.startsWith("eusc-")) return `https://s3.${region}.amazonaws.eu`;
  return `https://s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
}

/** Other names with dots are accepted, because many buckets are named after their owner's domain. */
const STORE_DOMAINS = [
  "aliyuncs.com",
  "amazonaws.com.cn",
  "amazonaws.eu",
  "backblazeb2.com",
  "bcebos.com",
  "cloud-object-storage.appdomain.cloud",
  "cloud.ovh.net",
  "cloud.ovh.us",
  "cloudflarestorage.com",
  "contabostorage.com",
  "core.windows.net",
  "cubbit.eu",
  "digitaloceanspaces.com",
  "dream.io",
  "exo.io",
  "filebase.com",
  "googleapis.com",
  "idrivee2.com",
  "ionoscloud.com",
  "linodeobjects.com",
  "min.io",
  "myhuaweicloud.com",
  "myqcloud.com",
  "onstackit.cloud",
  "oraclecloud.com",
  "r2.dev",
  "railway.app",
  "scw.cloud",
  "storage.dev",
  "storageapi.dev",
  "storjshare.io",
  "supabase.co",
  "svc.cluster.local",
  "synologyc2.net",
  "tebi.io",
  "tigris.dev",
  "upcloudobjects.com",
  "vultrobjects.com",
  "wasabisys.com",
  "yandexcloud.net",
  "your-objectstorage.com",
];
