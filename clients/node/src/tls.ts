// The relay's TLS settings: from the option ssl, or from the application's driver.

import { createPrivateKey } from 'node:crypto';
import { getCACertificates, type SecureVersion } from 'node:tls';
import { type DriverSsl, sslOfConnection, sslOfPgConfig, sslOfPool } from './driver-ssl.js';
import { refuse } from './message.js';
import { type Pool, transaction } from './pool.js';

type Pem = string | Uint8Array;

/** A subset of the option `ssl` of pg and mysql2. Certificates and keys are PEM contents, not paths. */
export interface SslOptions {
  /** The default is the CAs that Node.js trusts. */
  ca?: Pem | readonly Pem[];
  cert?: Pem;
  key?: Pem;
  passphrase?: string;
  /** The name that the certificate must have. The default is the URL's host. */
  servername?: string;
  minVersion?: SecureVersion;
  /** `false` accepts any certificate. */
  rejectUnauthorized?: boolean;
  /** `false` accepts any host name in a trusted certificate. */
  verifyIdentity?: boolean;
}

type Verification = 'none' | 'ca' | 'full';

/** The field `tls` of the protocol's `start`. */
export interface RelayTls {
  verify: Verification;
  ca?: string;
  public_ca?: boolean;
  cert?: string;
  key?: string;
  server_name?: string;
  min_version?: string;
}

/** The fields of `start` that say that the driver's settings are hidden. The relay decides whether that matters. */
export const hiddenDriver = {
  driver_tls: 'hidden',
  tls_advice: "give work your driver's option ssl, such as ssl: true or ssl: { ca }, or ssl: false if it has none",
};

const supported = [
  'ca',
  'cert',
  'key',
  'passphrase',
  'servername',
  'minVersion',
  'rejectUnauthorized',
  'verifyIdentity',
];

/** Options that do not affect what is verified. */
const harmless = ['require', 'requestCert', 'maxVersion'];

/** Options of a driver that affect the verification or the login, and that the relay lacks. It ignores all others. */
const unsupported = ['checkServerIdentity', 'crl', 'pfx', 'secureContext'];

/** Parameters with which a URL declines verification. */
const declines = /[?&](sslmode=(disable|no-verify)|ssl[-_]?mode=disabled|sslaccept=accept_invalid_certs)/i;

/** Returns the settings that the options give, false if they leave it to the URL, and undefined if they say nothing. */
export async function tlsOfOptions({
  ssl,
  pool,
}: {
  ssl?: boolean | SslOptions;
  pool?: object;
}): Promise<RelayTls | false | undefined> {
  if (typeof ssl === 'boolean') return ssl && translate({});
  if (ssl !== undefined) {
    if (typeof ssl !== 'object' || ssl === null) refuse('ssl must be true, false or an object, such as { ca }');
    const isUnknown = (name: string): boolean => !supported.includes(name) && !harmless.includes(name);
    refuseOptions(ssl, isUnknown, `ssl has the options ${supported.join(', ')}`);
    return translate(ssl);
  }
  if (pool === undefined) return undefined;
  const ofPool =
    sslOfPool(pool) ??
    (await transaction(pool as Pool<unknown>, (connection) => Promise.resolve(sslOfConnection(connection))));
  if (ofPool === undefined)
    refuse('pool must be a pool of pg or mysql2/promise: with another library, use the option ssl');
  return ofPool && translateDrivers(ofPool);
}

/** Returns the settings of the driver behind the transactions. A hidden driver counts as pg, which verifies the most. */
export function tlsOfDriver(ssl: DriverSsl | false | undefined, databaseUrl: string): RelayTls | false {
  if (declines.test(databaseUrl)) return false; // the relay may take another way to the server
  const effective = ssl ?? sslOfPgConfig({ connectionString: databaseUrl });
  return effective && translateDrivers(effective);
}

function verificationOf(ssl: DriverSsl): Verification {
  const rejects = ssl.rejectUnauthorized ?? process.env.NODE_TLS_REJECT_UNAUTHORIZED !== '0';
  if (rejects === false) return 'none';
  return ssl.verifyIdentity === false || doesNothing(ssl.checkServerIdentity) ? 'ca' : 'full';
}

/** Recognizes functions such as `() => undefined`, with which pg and its users turn off the check of the host name. */
function doesNothing(check: unknown): boolean {
  return (
    typeof check === 'function' &&
    /^\w*\([\w,]*\)(=>)?(\{(return(undefined)?;?)?\}|undefined)$/.test(String(check).replaceAll(/\s/g, ''))
  );
}

function refuseOptions(ssl: DriverSsl, isRefused: (name: string) => boolean, advice: string): void {
  for (const [name, value] of Object.entries(ssl)) {
    const isUnderstood = name === 'checkServerIdentity' && doesNothing(value);
    if (value !== undefined && isRefused(name) && !isUnderstood)
      refuse(`the relay cannot use the TLS option ${name}: ${advice}`);
  }
}

function translateDrivers(ssl: DriverSsl): RelayTls {
  const advice = 'give work the option ssl, which replaces the settings of the driver';
  refuseOptions(ssl, (name) => unsupported.includes(name), advice);
  return translate(ssl);
}

function translate(ssl: DriverSsl): RelayTls {
  const verify = verificationOf(ssl);
  const ca = verify === 'none' ? undefined : (text('ca', ssl.ca) ?? defaultCas());
  return {
    verify,
    ca,
    public_ca: !ssl.ca,
    cert: text('cert', ssl.cert),
    key: plainKey(ssl),
    server_name: ssl.servername,
    min_version: ssl.minVersion,
  };
}

function text(name: string, pem: unknown): string | undefined {
  if (!pem) return undefined;
  const parts = [pem].flat().map((part) => {
    if (typeof part === 'string') return part;
    return part instanceof Uint8Array
      ? Buffer.from(part).toString()
      : refuse(`the TLS option ${name} must be a string or a Buffer with PEM text`);
  });
  return parts.join('\n');
}

/** Decrypts the key, which Go cannot do for PKCS #8. */
function plainKey({ key, passphrase }: SslOptions): string | undefined {
  const pem = text('key', key);
  if (!pem || !passphrase) return pem;
  try {
    return createPrivateKey({ key: pem, passphrase }).export({ type: 'pkcs8', format: 'pem' }).toString();
  } catch {
    return refuse('the TLS option key cannot be decrypted: check the key and its passphrase');
  }
}

/** Returns the CAs that Node.js trusts. Go has only those of the system, and slim images have none. */
function defaultCas(): string {
  return getCACertificates().join('\n');
}
