package com.example.chat

import androidx.compose.foundation.Image
import androidx.compose.runtime.*
import androidx.compose.ui.layout.ContentScale
import androidx.compose.ui.res.loadImageBitmap
import kotlinx.coroutines.*
import okio.ByteString
import okio.ByteString.Companion.toByteString
import org.jetbrains.skia.*
import java.io.File
import java.io.FileNotFoundException
import kotlin.math.sin

// Replaces the sample's Photos.kt, which needs Android.

const val WIDTH = 1200
const val HEIGHT = 640

/** Draws nothing for a missing file, as Coil does on Android. A draft's file moves when it is sent. */
@Composable
fun Picture(file: File, name: String) {
    val bitmap = remember(file) {
        try {
            file.inputStream().use(::loadImageBitmap)
        } catch (_: FileNotFoundException) {
            null
        }
    }
    if (bitmap != null) Image(bitmap, name, contentScale = ContentScale.Crop)
}

@Composable
fun rememberPhotoPicker(calls: CoroutineScope, onPhoto: suspend (ByteString, Int, Int) -> Unit): () -> Unit = {
    calls.launch { onPhoto(landscape(sky = 0xFFE8825A), WIDTH, HEIGHT) }
}

/** Draws a JPEG of hills. */
fun landscape(sky: Long): ByteString {
    val surface = Surface.makeRasterN32Premul(WIDTH, HEIGHT)
    val gradient = Shader.makeLinearGradient(0f, 0f, 0f, 420f, intArrayOf(sky.toInt(), 0xFFFDF0D5.toInt()))
    surface.canvas.drawPaint(Paint().apply { shader = gradient })
    surface.canvas.drawCircle(880f, 190f, 70f, Paint().apply { color = Color.WHITE })
    for (hill in 0..3) {
        val outline = Path().moveTo(WIDTH.toFloat(), HEIGHT.toFloat()).lineTo(0f, HEIGHT.toFloat())
        for (x in 0..WIDTH step 10) outline.lineTo(x.toFloat(), 310f + 80 * hill + 50 * sin(x / 170f + 2 * hill) + 12 * sin(x / 47f + hill))
        surface.canvas.drawPath(outline, Paint().apply { color = 0x66123F45 })
    }
    return checkNotNull(surface.makeImageSnapshot().encodeToData(EncodedImageFormat.JPEG)).bytes.toByteString()
}
