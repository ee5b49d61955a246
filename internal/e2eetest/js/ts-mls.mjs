// The MLS side of a device that shares no code with the SDKs. The test speaks the protocol for it.
import * as mls from "ts-mls";
import { decodeRatchetTree, encodeRatchetTree } from "ts-mls/ratchetTree.js";
import { serve } from "./lines.mjs";

const name = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519";
const suite = await mls.getCiphersuiteImpl(mls.getCiphersuiteFromName(name));
const bytes = (base64) => new Uint8Array(Buffer.from(base64, "base64"));
const base64 = (data) => Buffer.from(data).toString("base64");
const decode = (data) => mls.decodeMlsMessage(bytes(data), 0)[0];
const encode = (wireformat, body) => base64(mls.encodeMlsMessage({ version: "mls10", wireformat, ...body }));
let oneTime, state;

const commands = {
  async packages({ data }) {
    const keys = await suite.signature.keygen();
    const now = BigInt(Math.floor(Date.now() / 1000));
    const lifetime = { notBefore: now - 3600n, notAfter: now + 80n * 86400n };
    const capabilities = { versions: ["mls10"], ciphersuites: [name], extensions: [], proposals: [], credentials: ["basic"] };
    const make = () => mls.generateKeyPackageWithKey({ credentialType: "basic", identity: bytes(data) }, capabilities, lifetime, [], keys, suite);
    oneTime = await make();
    return [oneTime, await make()].map((p) => encode("mls_key_package", { keyPackage: p.publicPackage }));
  },
  async welcome({ data, tree }) {
    state = await mls.joinGroup(decode(data).welcome, oneTime.publicPackage, oneTime.privatePackage, mls.emptyPskIndex, suite, decodeRatchetTree(bytes(tree), 0)[0]);
  },
  async process({ data }) {
    const result = await mls.processMessage(decode(data), state, mls.emptyPskIndex, mls.acceptAll, suite);
    state = result.newState;
    return result.message && base64(result.message);
  },
  async encrypt({ data }) {
    const { newState, privateMessage } = await mls.createApplicationMessage(state, bytes(data), suite);
    state = newState;
    return encode("mls_private_message", { privateMessage });
  },
  async commit() {
    const { newState, commit } = await mls.createCommit({ state, cipherSuite: suite }, { wireAsPublicMessage: true });
    state = newState;
    const groupInfo = await mls.createGroupInfoWithExternalPub(state, [], suite);
    return { commit: encode(commit.wireformat, commit), tree: base64(encodeRatchetTree(state.ratchetTree)), groupInfo: encode("mls_group_info", { groupInfo }) };
  },
  status: () => ({ epoch: Number(state.groupContext.epoch), authenticator: Buffer.from(state.keySchedule.epochAuthenticator).toString("hex") }),
};

await serve((q) => commands[q.op](q));
