package io.github.parleychat.internal

import android.app.Activity
import android.app.ActivityManager
import android.app.ActivityManager.RunningAppProcessInfo
import android.app.Application
import android.os.Bundle
import io.github.parleychat.ConnectionStatus
import io.github.parleychat.ParleyClient
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext

/** Whether the process has no activity in front and no foreground service, as when a push has started it. */
internal suspend fun isInBackground(): Boolean =
    withContext(Dispatchers.IO) {
        val process = RunningAppProcessInfo().also(ActivityManager::getMyMemoryState)
        process.importance > RunningAppProcessInfo.IMPORTANCE_FOREGROUND_SERVICE
    }

/** Ends the pause that the SDK chose at opening, so that an app which never calls `resume` connects when the user sees it. */
internal fun resumeWithFirstActivity(
    application: Application,
    client: ParleyClient,
) {
    val callbacks = FirstActivity(application, client::resume)
    application.registerActivityLifecycleCallbacks(callbacks)
    CoroutineScope(Dispatchers.Default).launch {
        if (isInBackground()) {
            client.connection.first { it.status == ConnectionStatus.STOPPED }
        } else {
            client.resume() // an activity started while the client was opening
        }
        application.unregisterActivityLifecycleCallbacks(callbacks)
    }
}

private class FirstActivity(
    private val application: Application,
    private val action: () -> Unit,
) : Application.ActivityLifecycleCallbacks {
    override fun onActivityResumed(activity: Activity) {
        application.unregisterActivityLifecycleCallbacks(this)
        action()
    }

    override fun onActivityCreated(
        activity: Activity,
        state: Bundle?,
    ) = Unit

    override fun onActivityStarted(activity: Activity) = Unit

    override fun onActivityPaused(activity: Activity) = Unit

    override fun onActivityStopped(activity: Activity) = Unit

    override fun onActivitySaveInstanceState(
        activity: Activity,
        state: Bundle,
    ) = Unit

    override fun onActivityDestroyed(activity: Activity) = Unit
}
