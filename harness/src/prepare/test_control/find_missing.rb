# Prints each library in the arguments that cannot be loaded.
ARGV.each do |name|
  require name
rescue LoadError
  puts "", name
rescue StandardError
  # It is installed, but expects the tests to load something else first.
end

# A test framework runs when the program exits normally.
$stdout.flush
exit!(0)
