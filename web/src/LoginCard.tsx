import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import icon from "./icon.svg";
import { appName, settings } from "./settings.ts";

/** LoginCard frames a login screen with the operator's name and logo. */
export function LoginCard({ status, children }: { status: string; children: ComponentChildren }) {
  useEffect(() => {
    document.title = appName;
  }, []);
  return (
    <main class="login">
      <div class="login-card">
        <header>
          <img src={settings.logo ?? icon} alt="" />
          <h1 dir="auto">{appName}</h1>
          <p role="status">{status}</p>
        </header>
        {children}
      </div>
    </main>
  );
}
