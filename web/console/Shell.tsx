import icon from "../src/icon.svg";
import { Activity } from "./Activity.tsx";
import { Actions } from "./Actions.tsx";
import { AuditList } from "./AuditList.tsx";
import { ClusterScreen } from "./ClusterScreen.tsx";
import { ConsumerList } from "./ConsumerList.tsx";
import { ConversationList } from "./ConversationList.tsx";
import { ConversationScreen } from "./ConversationScreen.tsx";
import { ReportList } from "./ReportList.tsx";
import { ReportScreen } from "./ReportScreen.tsx";
import { useRoute, type Route } from "./route.ts";
import { UserList } from "./UserList.tsx";
import { UserScreen } from "./UserScreen.tsx";

const screens = {
  reports: "Reports",
  users: "Users",
  conversations: "Conversations",
  events: "Events",
  cluster: "Cluster",
  activity: "Activity",
  audit: "Audit",
};

function content({ screen, params }: Route) {
  const id = params.get("id");
  switch (screen) {
    case "users":
      return id ? <UserScreen name={id} /> : <UserList params={params} />;
    case "conversations":
      return id ? <ConversationScreen id={id} /> : <ConversationList params={params} />;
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

export function Shell({ onSignOut }: { onSignOut: () => void }) {
  const route = useRoute();
  const shown = Object.hasOwn(screens, route.screen) ? route.screen : "reports";
  const place = `${shown}?${route.params}`;
  return (
    <div class="shell">
      <header>
        <span class="brand">
          <img src={icon} alt="" width="28" height="28" />
          Parley console
        </span>
        <nav aria-label="Console">
          {Object.entries(screens).map(([screen, name]) => (
            <a key={screen} href={`#${screen}`} aria-current={screen === shown ? "page" : undefined}>
              {name}
            </a>
          ))}
        </nav>
        <button class="sign-out" onClick={onSignOut}>
          Sign out
        </button>
      </header>
      <main>
        <Actions place={place}>
          <div class="screen" key={place}>
            {content(route)}
          </div>
        </Actions>
      </main>
    </div>
  );
}
