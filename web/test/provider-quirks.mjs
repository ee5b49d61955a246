// How common providers depart from the standards, by their documentation and their users' reports.
//
//   routes       the paths of its endpoints
//   secret       it has no public clients
//   scopes       its scopes besides openid and profile; by default offline_access
//   noRevocation, noLogout   it lacks that endpoint
//   claims       changes a person's claims, for the "id_token" or for "userinfo"
//   refreshes    whether a login, with these parameters, gets a refresh token
//   refuses      returns the error page for a request to the "authorization" or "end_session" endpoint, if any
//   dropsCors    whether it fails this login's token request without CORS headers

const offline = (login) => login.scope.split(" ").includes("offline_access");
const address = ({ sub }) => `${sub}@mail.example`;

export const quirks = {
  standard: {},
  keycloak: {
    routes: { authorization: "/protocol/openid-connect/auth" },
    refreshes: () => true,
    dropsCors: offline, // for a user without the role offline_access
  },
  auth0: {
    routes: { authorization: "/authorize", end_session: "/oidc/logout" },
    claims: (person) => ({ name: address(person), nickname: person.sub }), // for a user with a password
    refreshes: offline,
  },
  entra: {
    routes: { authorization: "/tenant/oauth2/v2.0/authorize" },
    noRevocation: true,
    claims: (person, use) => ({
      preferred_username: address(person),
      ...(use === "userinfo" && { picture: "https://graph.microsoft.example/v1.0/me/photo/$value" }),
    }),
    refreshes: offline,
    refuses: (_, { prompt }) => prompt?.includes(" ") && "AADSTS90023",
  },
  google: {
    routes: { authorization: "/o/oauth2/v2/auth" },
    secret: "test-secret+of/the=client",
    scopes: [],
    noLogout: true,
    refreshes: (login, first) => login.access_type === "offline" && (first || login.prompt === "consent"),
    refuses: (_, login) => (offline(login) && "invalid_scope") || (login.prompt === "login" && "invalid prompt"),
  },
  cognito: {
    routes: { authorization: "/oauth2/authorize", end_session: "/logout" },
    scopes: [],
    claims: ({ name }) => ({ name: undefined, given_name: name.split(" ")[0], family_name: name.split(" ")[1] }),
    refreshes: () => true,
    refuses: (endpoint, query) =>
      endpoint === "authorization" ? offline(query) && "invalid_scope" : !(query.logout_uri && query.client_id) && "logout_uri is missing",
  },
  okta: {
    routes: { authorization: "/oauth2/default/v1/authorize" },
    claims: (person, use) => ({ preferred_username: person.sub, ...(use === "id_token" && { name: undefined }) }), // a thin ID token
    refreshes: offline,
    refuses: (endpoint, query) => endpoint === "end_session" && !query.id_token_hint && "id_token_hint is missing",
  },
};
