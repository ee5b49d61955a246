require 'json'

package = JSON.parse(File.read(File.join(__dir__, 'package.json')))

Pod::Spec.new do |s|
  s.name = 'ParleyMls'
  s.version = package['version']
  s.summary = "Parley's end-to-end encryption, storage and background work, as Turbo Modules."
  s.license = package['license']
  s.author = 'The Parley authors'
  s.homepage = 'https://github.com/parleychat/parley'
  s.source = { git: 'https://github.com/parleychat/parley.git' }
  s.platforms = { ios: '16.4' }
  s.static_framework = true
  s.source_files = 'cpp/**/*.{h,c,cpp}', 'ios/**/*.{h,mm}'
  s.project_header_files = 'cpp/**/*.h', 'ios/**/*.h'
  s.frameworks = 'UIKit'
  # The generated code is optimised in debug builds too.
  s.pod_target_xcconfig = { 'GCC_OPTIMIZATION_LEVEL' => '1', 'GCC_WARN_INHIBIT_ALL_WARNINGS' => 'YES' }
  install_modules_dependencies(s)
end
