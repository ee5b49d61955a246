import { useState } from "preact/hooks";
import { kept } from "@parleychat/react/src/base/kept.ts";
import icon from "../src/icon.svg";
import { Activity } from "./Activity.tsx";
import { Actions } from "./Actions.tsx";
import { useApi } from "./api.ts";
import { AuditList } from "./AuditList.tsx";
import { ExternalPictures } from "./Avatar.tsx";
import { ClusterScreen } from "./ClusterScreen.tsx";
import { ConsumerList } from "./ConsumerList.tsx";
import { ConversationList } from "./ConversationList.tsx";
import { ConversationScreen } from "./ConversationScreen.tsx";
import { ReportList } from "./ReportList.tsx";
import { ReportScreen } from "./ReportScreen.tsx";
import { useRoute, type Route } from "./route.ts";
import { TenantSwitch } from "./TenantSwitch.tsx";
import type { Scope } from "./types.ts";
import { UserLink } from "./UserLink.tsx";
import { UserList } from "./UserList.tsx";
import { UserScreen } from "./UserScreen.tsx";

const screens: { screen: string; name: string; scope: Scope }[] = [
  { screen: "reports", name: "Reports", scope: "read" },
  { screen: "users", name: "Users", scope: "read" },
  { screen: "conversations", name: "Conversations", scope: "conversations" },
  { screen: "events", name: "Events", scope: "read" },
  { screen: "cluster", name: "Cluster", scope: "read" },
  { screen: "activity", name: "Activity", scope: "read" },
  { screen: "audit", name: "Audit", scope: "audit" },
];

function content({ screen, params }: Route) {
  const id = params.get("id");
  switch (screen) {
    case "users":
      return id ? <UserScreen name={id} /> : <UserList params={params} />;
    case "conversations":
      return id ? <ConversationScreen id={id} around={Number(params.get("around")) || undefined} /> : <ConversationList params={params} />;
    case "events":
      return <ConsumerList />;
    case "cluster":
      return <ClusterScreen />;
    case "activity":
      return <Activity />;
    case "audit":
      return <AuditList params={params} />;
    default:
      return id ? <ReportScreen seq={Number(id)} /> : <ReportList params={params} />;
  }
}

export function Shell({ onSignOut, onTenant }: { onSignOut: () => void; onTenant: (tenant: string) => void }) {
  const api = useApi();
  const route = useRoute(api.tenant);
  const [external, setExternal] = useState(kept.get("console-external-pictures") === "true");
  const allowed = screens.filter(({ scope }) => api.allows(scope));
  const shown = (screens.find(({ screen }) => screen === route.screen) ?? allowed[0])?.screen ?? "reports";
  const place = `${shown}?${route.params}`;
  function toggleExternal() {
    kept.set("console-external-pictures", String(!external));
    setExternal(!external);
  }
  return (
    <ExternalPictures.Provider value={external}>
      <div class="shell">
        <header>
          <span class="brand">
            <img src={icon} alt="" width="28" height="28" />
            Parley console
          </span>
          <nav aria-label="Console">
            {allowed.map(({ screen, name }) => (
              <a key={screen} href={`#${screen}`} aria-current={screen === shown ? "page" : undefined}>
                {name}
              </a>
            ))}
          </nav>
          <div class="account">
            {api.tenant !== undefined && <TenantSwitch current={api.tenant} screen={shown} onTenant={onTenant} />}
            <label class="check" title="Profile pictures on other sites. Those sites see your IP address.">
              <input type="checkbox" checked={external} onChange={toggleExternal} />
              Load external pictures
            </label>
            {api.moderator && <UserLink user={api.moderator.user} />}
          </div>
          <button class="sign-out" onClick={onSignOut}>
            Sign out
          </button>
        </header>
        <main>
          <Actions place={place}>
            <div class="screen" key={place}>
              {content({ ...route, screen: shown })}
            </div>
          </Actions>
        </main>
      </div>
    </ExternalPictures.Provider>
  );
}
