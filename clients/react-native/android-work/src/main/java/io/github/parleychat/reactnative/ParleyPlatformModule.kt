package io.github.parleychat.reactnative

import android.content.Context
import android.os.Build
import androidx.work.Constraints
import androidx.work.CoroutineWorker
import androidx.work.ExistingWorkPolicy
import androidx.work.NetworkType
import androidx.work.OneTimeWorkRequest
import androidx.work.OutOfQuotaPolicy
import androidx.work.WorkManager
import androidx.work.WorkerParameters
import com.facebook.react.bridge.Arguments
import com.facebook.react.bridge.ReactContext
import com.facebook.react.bridge.UiThreadUtil
import com.facebook.react.jstasks.HeadlessJsTaskConfig
import com.facebook.react.jstasks.HeadlessJsTaskContext
import expo.modules.kotlin.modules.Module
import expo.modules.kotlin.modules.ModuleDefinition
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.first

private const val TASK = "ParleyOutbox"
private val working = MutableStateFlow(false)

/** Keeps the process and its network available while JavaScript sends the outbox. */
class OutboxWorker(context: Context, parameters: WorkerParameters) : CoroutineWorker(context, parameters) {
    override suspend fun doWork(): Result {
        working.first { !it }
        return Result.success()
    }
}

/** src/platform.ts has the interface. React Native fires timers in the background only while a headless task runs. */
class ParleyPlatformModule : Module() {
    /** Only the UI thread uses it. */
    private var finishTask: (() -> Unit)? = null

    override fun definition() = ModuleDefinition {
        Name("ParleyPlatform")
        Function("beginWork") { beginWork() }
        Function("endWork") { endWork() }
        OnDestroy { endWork() }
    }

    private fun beginWork() {
        val context = appContext.reactContext as? ReactContext ?: return
        working.value = true
        val request = OneTimeWorkRequest.Builder(OutboxWorker::class.java)
            .setConstraints(Constraints.Builder().setRequiredNetworkType(NetworkType.CONNECTED).build())
        // Before Android 12, expedited work needs a notification.
        if (Build.VERSION.SDK_INT >= 31) request.setExpedited(OutOfQuotaPolicy.RUN_AS_NON_EXPEDITED_WORK_REQUEST)
        WorkManager.getInstance(context).enqueueUniqueWork(TASK, ExistingWorkPolicy.REPLACE, request.build())
        UiThreadUtil.runOnUiThread {
            if (finishTask == null) {
                val tasks = HeadlessJsTaskContext.getInstance(context)
                val id = tasks.startTask(HeadlessJsTaskConfig(TASK, Arguments.createMap(), 0, true))
                finishTask = { tasks.finishTask(id) }
            }
        }
    }

    private fun endWork() {
        working.value = false
        UiThreadUtil.runOnUiThread {
            finishTask?.invoke()
            finishTask = null
        }
    }
}
